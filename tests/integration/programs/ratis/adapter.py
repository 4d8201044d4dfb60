"""The adapter for a key-value store on Ratis.

The option ``durable_renames=no`` leaves out the repair of the bug in
docs/findings/ratis-loses-its-vote.md. Each other option is a property of Ratis.
"""

from line_protocol import LineProgram

# Short-lived servers start faster without the optimizing compiler, and with a simple collector.
JAVA = "java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Xmx256m"
# The build's cache has the classes loaded and linked, and only very hot code is worth compiling.
QUICKLY = "-XX:AOTCache=store.aot", "-XX:AOTMode=on", "-XX:CompileThresholdScaling=10"


class Ratis(LineProgram):
    election_timeout = 0.3
    servers = 3

    def command(self):
        options = {**self.options}
        if options.pop("durable_renames", "yes") == "yes":
            self.environment["LD_PRELOAD"] = "./durable_renames.so"
        properties = (f"{name}={value}" for name, value in options.items())
        hosts = ",".join(self.hosts.values())
        program = *JAVA, *QUICKLY, "-cp", "store.jar:lib/*", "RatisStore"
        return [*program, self.id, self.dir, hosts, *properties]
