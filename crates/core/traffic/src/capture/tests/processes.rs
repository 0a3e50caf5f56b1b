//! The Process Information Blocks of Apple's tcpdump, as `pcap-ng.h` of its libpcap defines them.

use super::*;

const PROCESS_INFORMATION: u32 = 0x8000_0001;
const PROCESS_INDEX: u16 = 0x8001;
const EFFECTIVE_PROCESS_INDEX: u16 = 0x8003;

fn add_process(file: &mut PcapNgFile, pid: u32, name: &str) {
    let body = [file.word(pid).to_vec(), file.option(2, name.as_bytes())].concat();
    file.block(PROCESS_INFORMATION, &body);
}

fn add_packet(file: &mut PcapNgFile, option: u16, index: u32) {
    let index = file.word(index);
    file.enhanced(0, 0, b"data", &[(option, &index)]);
}

/// The process of each packet, as `pid name`.
fn processes(file: &PcapNgFile) -> Vec<String> {
    let mut reader = CaptureReader::new(file.bytes.as_slice()).unwrap();
    let mut processes = Vec::new();
    loop {
        let process = match reader.next() {
            Ok(Some(packet)) => Process::of(&packet),
            Ok(None) => return processes,
            Err(_damage) => continue,
        };
        processes.push(match process {
            Some(Process { pid, name, .. }) => format!("{} {}", pid.unwrap(), name.unwrap()),
            None => "none".to_owned(),
        });
    }
}

#[test]
fn packets_refer_to_the_processes_of_their_section() {
    let mut file = PcapNgFile::new();
    file.section(false).interface(1, 0, &[]);
    add_process(&mut file, 4711, "kcat\0");
    add_process(&mut file, u32::MAX, "unknown");
    add_process(&mut file, 99, "java");
    for index in [2, 0, 1, 3] {
        add_packet(&mut file, PROCESS_INDEX, index);
    }
    add_packet(&mut file, EFFECTIVE_PROCESS_INDEX, 0);
    file.section(true).interface(1, 0, &[]);
    add_packet(&mut file, PROCESS_INDEX, 0);
    add_process(&mut file, 7, "python");
    add_packet(&mut file, PROCESS_INDEX, 0);
    assert_eq!(processes(&file), ["99 java", "4711 kcat", "none", "none", "none", "none", "7 python"]);
}

#[test]
fn a_process_does_not_take_the_number_of_a_damaged_one() {
    let mut file = PcapNgFile::new();
    file.section(false).interface(1, 0, &[]);
    add_process(&mut file, 1, "before");
    add_process(&mut file, 2, "damaged");
    *file.bytes.last_mut().unwrap() = 0xff;
    add_process(&mut file, 3, "after");
    add_packet(&mut file, PROCESS_INDEX, 0);
    add_packet(&mut file, PROCESS_INDEX, 1);
    assert_eq!(processes(&file), ["1 before", "none"]);
}
