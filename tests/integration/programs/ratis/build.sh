# Builds the store, and the JVM's ahead-of-time cache for it. Each training gives another cache,
# and with it other runs. So the cache stays until a source changes.
set -e
gcc -shared -fPIC -o durable_renames.so durable_renames.c
if [ -f store.aot ] && [ -z "$(find ./*.java pom.xml -newer store.aot)" ]; then exit; fi
mvn -q dependency:copy-dependencies -DoutputDirectory=lib
javac -cp 'lib/*' -d classes ./*.java
jar --create --file store.jar -C classes .
java -XX:AOTCacheOutput=store.aot -XX:+UseSerialGC -Xmx256m -cp 'store.jar:lib/*' Training training
rm -r training
