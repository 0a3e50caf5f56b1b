//! Which cluster `proxy -- COMMAND` leads to. `@A` and `@B` stand for the addresses of two brokers.

use std::fs;
use std::io::Write;
use std::os::unix::fs::symlink;
use std::process::Command;

use tempfile::TempDir;

use crate::live::installed;
use crate::proxy_recording::broker;

const APP: &str = "--client-config application.properties -- true";

struct Project {
    folder: TempDir,
    brokers: [String; 2],
}

impl Project {
    fn new(files: &[(&str, &str)]) -> Self {
        let project = Self { folder: tempfile::tempdir().unwrap(), brokers: [(); 2].map(|()| broker().to_string()) };
        fs::create_dir(project.folder.path().join("config")).unwrap();
        symlink(installed("true").unwrap(), project.folder.path().join("kcat")).unwrap();
        for (name, text) in files {
            fs::write(project.folder.path().join(name), project.fill(text)).unwrap();
        }
        project
    }

    /// Adds `app.jar`, and a `java` that prints its environment.
    fn with_jar(self, files: &[(&str, &str)]) -> Self {
        let mut jar = rawzip::ZipArchiveWriter::new(fs::File::create(self.folder.path().join("app.jar")).unwrap());
        for (name, text) in files {
            let name = format!("BOOT-INF/classes/{name}");
            let file = jar.new_file(name.as_str()).compression_method(rawzip::CompressionMethod::DEFLATE);
            let (mut entry, config) = file.start().unwrap();
            let mut writer = config.wrap(flate2::write::DeflateEncoder::new(&mut entry, flate2::Compression::fast()));
            writer.write_all(self.fill(text).as_bytes()).unwrap();
            let (encoder, descriptor) = writer.finish().unwrap();
            encoder.finish().unwrap();
            entry.finish(descriptor).unwrap();
        }
        jar.finish().unwrap();
        fs::write(self.folder.path().join("java"), "env >&2").unwrap();
        self
    }

    fn fill(&self, text: &str) -> String {
        text.replace("@A", &self.brokers[0]).replace("@B", &self.brokers[1])
    }

    /// Returns standard error.
    #[track_caller]
    fn expect(&self, variables: &str, arguments: &str, code: i32, expected: &str) -> String {
        let line = self.fill(&format!("{variables} \"$0\" proxy {arguments}"));
        let mut command = Command::new("sh");
        command.args(["-c", &line, env!("CARGO_BIN_EXE_kafkascope")]).current_dir(&self.folder);
        let output = command.env_clear().env("PATH", std::env::var_os("PATH").unwrap()).output().unwrap();
        let log = String::from_utf8(output.stderr).unwrap();
        assert!(output.status.code() == Some(code) && log.contains(&self.fill(expected)), "{line}: {log}");
        log
    }

    #[track_caller]
    fn leads_to(&self, variables: &str, arguments: &str, broker: &str) {
        let log = self.expect(variables, arguments, 0, &format!("{broker} answers"));
        assert!(!log.contains("now leads"), "{log}");
    }
}

#[test]
fn files_of_profiles_need_a_choice() {
    let base = ("application.properties", "spring.kafka.bootstrap-servers=@A");
    for (name, text) in [
        ("application-test.properties", "spring.kafka.bootstrap-servers=@B"),
        ("config/application.properties", "spring.kafka.bootstrap-servers[0]=@B"),
        ("application-test.yml", "spring:\n  main:\n    a: b\n# a: b\n  kafka:\n    bootstrap-servers: '@B'"),
    ] {
        let project = Project::new(&[base, (name, text)]);
        project.expect("", APP, 2, &format!("spring.kafka.bootstrap-servers in {name} differs"));
        project.expect("", &format!("@A {APP}"), 0, &format!("in {name} names @B, but now leads to @A"));
        project.leads_to("SPRING_KAFKA_BOOTSTRAP_SERVERS=@B", APP, "@B");
    }
    let with = |text| Project::new(&[base, ("application-test.yaml", text)]);
    with("spring.kafka:\n  bootstrap-servers:\n  - @B").expect("", APP, 2, "differs");
    with("spring.kafka.security.protocol: SSL").expect("", APP, 2, "choose with -X security.protocol=");
    with("server.port: 1\nspring.kafka.bootstrap-servers: @A").leads_to("", APP, "@A");
    let check = "@A --client-config application.properties -- printenv SPRING_KAFKA_ADMIN_BOOTSTRAP_SERVERS";
    with("spring.kafka.admin.bootstrap-servers: @B").expect("", check, 0, "names @B, but now leads to @A");

    let plain = [("a.properties", "bootstrap.servers=@A"), ("a-b.properties", "kafka.bootstrap.servers=@B")];
    Project::new(&plain).leads_to("", "--client-config a.properties -- true", "@A");
}

#[test]
fn imports_need_a_choice() {
    let project = Project::new(&[("application.properties", "kafka.bootstrap.servers=@A\nspring.config.import=b")]);
    project.expect("", APP, 2, "spring.config.import may lead to other brokers");
    project.expect("", &format!("@A {APP}"), 0, "spring.config.import may name other brokers, but now leads to @A");
    let project = Project::new(&[("application.properties", "kafka.bootstrap.servers=@A")]);
    project.expect("QUARKUS_CONFIG_LOCATIONS=b", APP, 2, "may lead to other brokers");
    let itself = APP.replace("true", "echo --spring.config.location=file:application.properties >&2");
    project.expect("", &itself, 0, "--spring.config.location=file:application.properties\n");
}

#[test]
fn two_clusters_need_a_choice() {
    let project = Project::new(&[("a", "bootstrap.servers=@A"), ("b", "metadata.broker.list=@B")]);
    let two = "-- true --spring.kafka.producer.bootstrap-servers=@A --spring.kafka.consumer.bootstrap-servers=@B";
    project.expect("", two, 2, "producer.bootstrap-servers and spring.kafka.consumer.bootstrap-servers differ");
    let warning = "spring.kafka.consumer.bootstrap-servers names @B, but now leads to @A";
    assert!(!project.expect("", &format!("-X bootstrap.servers=@A {two}"), 0, warning).contains("producer"));
    project.leads_to("", &format!("{two},@A"), "@A");
    project.expect("", "--client-config a -- ./kcat -F b", 2, "metadata.broker.list in b differs");
    project.expect("KAFKA_BOOTSTRAP_SERVERS=@B", "-- true --command-config a", 0, "SERVERS names other servers");
    for arguments in ["@A -- true", "--client-config a -- true"] {
        project.expect("KAFKA_BOOTSTRAP_SERVERS=@B", arguments, 0, "SERVERS names @B, but now leads to @A");
    }
}

#[test]
fn follows_the_precedence_of_kcat() {
    let project = Project::new(&[("a", "metadata.broker.list=@A"), ("id", "client.id=a")]);
    project.leads_to("", "-- ./kcat -X bootstrap.servers=@B -F a", "@A");
    project.leads_to("", "-- ./kcat -X bootstrap.servers=@B -F id", "@B");
    project.leads_to("", "-- ./kcat -F a -X bootstrap.servers=@B", "@B");
    project.leads_to("", "-- ./kcat -b @B -F a", "@B");
    project.leads_to("KCAT_CONFIG=a", "-- ./kcat -X bootstrap.servers=@B", "@A");
    project.leads_to("KCAT_CONFIG=id", "-- env KCAT_CONFIG=a ./kcat", "@A");
}

#[test]
fn follows_the_profiles_of_quarkus() {
    let text = "kafka.bootstrap.servers=@A\n%test.kafka.bootstrap.servers=@B\n%dev,test.kafka.bootstrap.servers=@A\n\
                quarkus.profile=${app.env}\n%child.quarkus.config.profile.parent=test";
    let project = Project::new(&[("application.properties", text)]);
    for (profiles, broker) in [("common,test", "@B"), ("test,dev", "@A"), ("test,child", "@B"), ("ci", "@A")] {
        project.leads_to(&format!("QUARKUS_PROFILE={profiles}"), APP, broker);
    }
    project.leads_to("QUARKUS_PROFILE=ci QUARKUS_CONFIG_PROFILE_PARENT=test", APP, "@B");
    for variables in ["", "QUARKUS_PROFILE=child"] {
        project.expect(variables, APP, 2, "%test.kafka.bootstrap.servers depends on the profile");
    }
}

#[test]
fn tools_ignore_the_variables_of_frameworks() {
    let project = Project::new(&[]);
    for command in ["./kcat -b @A", "true --bootstrap-server @A", "env KAFKA_SECURITY_PROTOCOL=SSL ./kcat -b @A"] {
        project.leads_to("KAFKA_SECURITY_PROTOCOL=SSL", &format!("-- {command}"), "@A");
    }
}

#[test]
fn scripts_stay_as_they_are() {
    for rest in [" false", ";false"] {
        Project::new(&[]).expect("", &format!("@A -- sh -c 'KAFKA_BOOTSTRAP_SERVERS=@A{rest}'"), 1, "@A answers");
    }
}

#[test]
fn reads_exported_variables() {
    let project = Project::new(&[
        ("a", "export KAFKA_BOOTSTRAP_SERVERS='@A' # local"),
        ("b", "export KAFKA_SECURITY_PROTOCOL=x"),
    ]);
    project.leads_to("", "--client-config a -- true", "@A");
    project.expect("", "@A --client-config b -- true", 2, "security.protocol must be");
}

#[test]
fn mistyped_command_leaves_no_recording() {
    let project = Project::new(&[]);
    project.expect("", "@A -w a.pcapng -- no-such-client", 2, "cannot run no-such-client: no such program");
    assert!(!project.folder.path().join("a.pcapng").exists());
}

#[test]
fn follows_the_profiles_of_spring() {
    let yaml = "spring:\n  kafka.bootstrap-servers: ${app.kafka}\n  profiles.group.ci: [x, test]\napp.kafka: '@A'\n---\n\
                spring.config.activate.on-profile: test & !dev\nspring.kafka.bootstrap-servers: ['@B']";
    let merged = "base: &base\n  bootstrap-servers: >-\n    @B\nspring:\n  kafka:\n    <<: *base";
    let dev = "spring.kafka.bootstrap-servers[0]=@A\n#---\nspring.config.activate.on-profile=x\nspring.kafka.bootstrap-servers=@B";
    let project =
        Project::new(&[("application.yml", yaml), ("application-eu.yml", merged), ("application-dev.properties", dev)]);
    let app = "--client-config application.yml -- true";
    project.expect("", app, 2, "-X spring.profiles.active=NAME");
    for (profiles, broker) in
        [("x", "@A"), ("ci", "@B"), ("test,dev", "@A"), ("dev,eu", "@B"), ("eu,dev", "@A"), ("dev,x", "@B")]
    {
        project.leads_to("SPRING_PROFILES_ACTIVE=eu", &format!("{app} --spring.profiles.active={profiles}"), broker);
    }
    project.leads_to("", &format!("-X spring.profiles.active=test {app}"), "@B");
    for (variable, argument) in
        [(" JAVA_OPTS=-Dspring.profiles.active=test", ""), ("", " -Dspring-boot.run.profiles=test")]
    {
        project.expect(
            &format!("SPRING_PROFILES_ACTIVE=x{variable}"),
            &format!("{app}{argument}"),
            2,
            "-X spring.profiles.active=NAME",
        );
    }
    project.expect("", "@A -- env -i true", 0, "put env before kafkascope");
    project.leads_to("SPRING_PROFILES_ACTIVE=x", &format!("{app} --app.kafka=@B"), "@B");
}

#[test]
fn reads_the_jar_and_the_locations_of_spring() {
    let (a, b) = ("spring.kafka.bootstrap-servers: @A", "spring.kafka.bootstrap-servers: @B");
    let test = format!("{b}\nspring.cloud.stream.kafka.binder.brokers: @B");
    let project = Project::new(&[("config/my.yml", b), ("config/my-test.yml", a), ("bad.yml", "a: [")])
        .with_jar(&[("application.yml", a), ("application-test.yml", &test)]);
    let (java, active) = ("-- sh java -jar app.jar", "JAVA_TOOL_OPTIONS=-Dspring.profiles.active=test");
    project.leads_to(active, java, "@B");
    project.expect(active, java, 0, "SPRING_CLOUD_STREAM_KAFKA_BINDER_BROKERS=127.0.0.1:");
    let warning = "in app.jar!/application-test.yml names @B, but now leads to @A";
    project.expect(active, &format!("@A {java}"), 0, warning);
    project.expect("", &format!("{java} -Dspring.profiles.active=test"), 0, warning);
    project.expect("", "@A -- sh -c 'true -jar app.jar'", 0, warning);
    for option in
        ["location=config/my.yml", "name=my", "location=optional:classpath:/config/,optional:file:./config/my.yml"]
    {
        project.leads_to(active, &format!("{java} --spring.config.{option}"), "@A");
    }
    project.expect(active, &format!("{java} --spring.config.location=classpath:/,config/my.yml"), 2, "binder.brokers");
    project.expect("", &format!("{java} --spring.config.additional-location=bad.yml"), 2, "invalid YAML");
    project.expect("", &format!("{java} --spring.config.additional-location=configtree:a/"), 2, "cannot read all");
}

#[test]
fn redirects_settings_inside_of_variables() {
    let project = Project::new(&[("application.properties", "spring.kafka.bootstrap-servers=@A")]);
    for variable in [
        "JAVA_TOOL_OPTIONS='-Xmx1g -Dspring.kafka.bootstrap-servers=@B'",
        r#"SPRING_APPLICATION_JSON='{"spring":{"kafka.bootstrap-servers":["@B"]}}'"#,
        "SPRING_KAFKA_BOOTSTRAPSERVERS_0=@B KAFKA_BROKERS=PLAINTEXT://@B,@A JAVA_OPTS=-Dservers=@B",
    ] {
        let log = project.expect(variable, &APP.replace("true", "env >&2"), 0, "@B answers");
        assert!(log.matches(&project.brokers[1]).count() == 1 && !log.contains("warning"), "{log}");
    }
}

#[test]
fn says_where_a_broker_remains() {
    let yaml = "spring.kafka.bootstrap-servers: @A\naudit: kafka://me:sesame@@A\nfine: ${spring.kafka.bootstrap-servers}\n\
                mirror: ${KAFKA_BOOTSTRAP_SERVERS:@B}";
    let project = Project::new(&[
        ("application.yml", yaml),
        ("a.toml", "# @A\nurl = 'sesame@@A'"),
        ("own.yml", "kafka:\n  bootstrap_servers: @A"),
    ]);
    let variables = "WAIT_FOR=@B,@A JAVA_OPTS='-Dpassword=sesame -Dkafka.bootstrap.servers=@B'";
    let log = project.expect(
        variables,
        "@A -- sh -c 'echo started $WAIT_FOR >&2 # sesame @A' --file=a.toml",
        0,
        "started @B,@A",
    );
    let places = [
        "argument 2 of the command still names the broker @A",
        "the variable WAIT_FOR still",
        "the variable JAVA_OPTS names other servers",
        "audit in application.yml still",
        "mirror in application.yml changes too",
        "line 2 of a.toml still",
    ];
    let before = log.split("started").next().unwrap();
    assert!(places.iter().all(|place| before.contains(&project.fill(place))), "{log}");
    assert!(log.matches("warning").count() == places.len() && !log.contains("sesame"), "{log}");
    project.expect("", "--client-config own.yml -- true own.yml", 0, "kafka.bootstrap_servers in own.yml still");
    project.expect("", "-- true --from bootstrap.servers=@B --to bootstrap.servers=@A", 0, "names @B, but now leads");
}

#[test]
fn says_what_it_does_not_use() {
    const TIP: &str = "schema.registry.url in application.properties isn't used";
    let text = "spring.kafka.bootstrap-servers=@A\nspring.kafka.properties.schema.registry.url=http://a:hunter2@b";
    let project = Project::new(&[("application.properties", text)]);
    assert!(!project.expect("", APP, 0, TIP).contains("hunter2"));
    assert!(!project.expect("", &format!("--registry off {APP}"), 0, "is ready").contains(TIP));
    project.expect("", &format!("--fields api {APP}"), 2, "--fields");
}
