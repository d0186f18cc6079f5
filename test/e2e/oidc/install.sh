#!/bin/bash
# Installs Keycloak and a Java for it, and prints the directory of Keycloak's scripts.
set -euo pipefail
version=26.7.3
home=${XDG_CACHE_HOME:-$HOME/.cache}/qdfs-keycloak-$version
exec 3>&1 >&2
mkdir -p "$home"
exec 4> "$home/lock"
flock 4

if [ ! -e "$home/built" ]; then
  command -v micromamba || { echo "Java comes from conda-forge: install micromamba first"; exit 1; }
  [ -x "$home/java/bin/java" ] || micromamba create -y -p "$home/java" -c conda-forge openjdk=25
  # Other tests may be installing something, and apt fails rather than waits.
  command -v mvn || flock /var/lib/apt sh -c "apt-get update && apt-get install -y --no-install-recommends maven"
  mvn -q -B dependency:copy -Dartifact="org.keycloak:keycloak-quarkus-dist:$version:tar.gz" -DoutputDirectory="$home"
  tar -xzf "$home"/*.tar.gz -C "$home" --strip-components=1
  rm "$home"/*.tar.gz
  # This step saves most of the time of each start. It would otherwise look for the system's D-Bus.
  JAVA_HOME=$home/java/lib/jvm JAVA_OPTS_APPEND=-XX:TieredStopAtLevel=1 DBUS_SYSTEM_BUS_ADDRESS=unix:path=$home/no-bus \
    "$home/bin/kc.sh" build --db=dev-mem
  touch "$home/built"
fi
echo "$home/bin" >&3
