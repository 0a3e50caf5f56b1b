
# Prints the first word that is neither an option nor its value.
function __fish_kafkascope_first_argument
    # The empty word stands for a value that is still being typed.
    argparse --stop-nonopt (__fish_kafkascope_global_optspecs) -- (commandline -opc)[2..-1] '' 2>/dev/null
    and echo $argv[1]
end

# No command can follow a file.
function __fish_kafkascope_takes_command
    set -l word (__fish_kafkascope_first_argument)
    test -z "$word"
end

# Succeeds if the line has no command, and otherwise prints it.
function __fish_kafkascope_needs_command
    set -l word (__fish_kafkascope_first_argument)
    contains -- "$word" COMMANDS
    or return 0
    echo $word
    return 1
end

complete -c kafkascope -n "__fish_kafkascope_using_subcommand help" -f -a "COMMANDS"
