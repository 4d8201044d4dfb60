"""The adapter for a key-value store on Ratis. Each option is a property of Ratis."""

from line_protocol import LineProgram

# Short-lived servers start faster without the optimizing compiler, and with a simple collector.
JAVA = "java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Xmx256m"


class Ratis(LineProgram):
    election_timeout = 0.3
    servers = 3

    def command(self):
        properties = (f"{name}={value}" for name, value in self.options.items())
        hosts = ",".join(self.hosts.values())
        return [*JAVA, "-cp", ".:lib/*", "RatisStore", self.id, self.dir, hosts, *properties]
