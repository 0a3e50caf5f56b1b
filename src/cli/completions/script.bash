# Completion for kafkascope. It must also work in bash 3.2, which macOS has.

# Sets `offers` and `takes_files`, or fails for an unknown key. The keys are:
#   COMMAND              for its arguments and subcommands
#   COMMAND (options)    for its options
#   COMMAND OPTION       for the values of an option; the key ends with `=` if the value can't be a word of its own
_kafkascope_look_up() {
    case $1 in
        # TABLE
        *) return 1 ;;
    esac
}

_kafkascope() {
    local IFS=$' \t\n' command=kafkascope option='' has_argument=false offers='' takes_files=false words word current

    # COMP_WORDS is split at `=` only since bash 4, so the line is split here. Without -r, an escaped space stays in its
    # word. The dot keeps an empty last word.
    read -a words <<<"${COMP_LINE:0:COMP_POINT}."
    current=${words[${#words[@]} - 1]%.}
    for word in "${words[@]:1:${#words[@]} - 2}"; do
        if [[ -n $option ]]; then
            option=''
        elif [[ $word == -?* ]]; then
            [[ $word != *= ]] && _kafkascope_look_up "$command $word" && option=$word
        elif ! $has_argument && _kafkascope_look_up "$command $word"; then
            command="$command $word"
        else
            has_argument=true
        fi
    done

    offers='' takes_files=false
    if [[ -n $option ]]; then
        _kafkascope_look_up "$command $option"
    elif [[ $current == --*=* ]]; then
        option=${current%%=*} current=${current#*=}
        _kafkascope_look_up "$command $option" || _kafkascope_look_up "$command $option="
    elif [[ $current == -* ]]; then
        _kafkascope_look_up "$command (options)"
    elif $has_argument && [[ $command == kafkascope ]]; then
        # No command can follow a file.
        takes_files=true
    else
        _kafkascope_look_up "$command"
    fi

    # Bash replaces $2, which is only the end of a word such as `topic=ap`.
    COMPREPLY=()
    if [[ $current == "$2" || $current == [\"\']"$2" ]]; then
        COMPREPLY=($(compgen -W "$offers" -- "$2"))
    fi
    if ! $takes_files; then
        # Bash 3.2 has no compopt, so it offers files if no word fits.
        compopt +o default +o bashdefault 2>/dev/null
    elif [[ ${#COMPREPLY[@]} != 0 ]]; then
        while IFS='' read -r word; do COMPREPLY+=("$word"); done < <(compgen -f -- "$2")
        compopt -o filenames 2>/dev/null
    fi
    return 0
}

# If the function offers nothing, `-o default` lets bash complete and quote a file's name.
complete -F _kafkascope -o bashdefault -o default kafkascope
