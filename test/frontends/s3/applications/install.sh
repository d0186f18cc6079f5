#!/bin/bash
# Installs the applications that are missing, and prints the directory of those that are not Debian's. It needs uv, which
# ../clients/install.sh installs.
set -euo pipefail
home=${XDG_CACHE_HOME:-$HOME/.cache}/qdfs-s3-clients
exec 3>&1 >&2

missing=()
command -v git-annex || missing+=(git-annex)
command -v mvn || missing+=(maven) # with Java, which Spark needs, too
if [ ${#missing[@]} -gt 0 ]; then
  # Other tests may be installing something, and apt fails rather than waits.
  flock /var/lib/apt sh -c "apt-get update && apt-get install -y --no-install-recommends ${missing[*]}"
fi

UV_TOOL_DIR=$home/tools UV_TOOL_BIN_DIR=$home/bin uv tool install ansible-core==2.22.1 --with ansible==15.1.0 --with boto3==1.45.15

if [ ! -x "$home/bin/tofu" ]; then
  command -v micromamba || { echo "OpenTofu comes from conda-forge: install micromamba first"; exit 1; }
  micromamba create -y -p "$home/opentofu" -c conda-forge opentofu=1.11.5 terraform-provider-aws=6.46.0
  ln -sf ../opentofu/bin/tofu "$home/bin/tofu"
fi

# The versions that belong to the PySpark in spark.py.
for jar in org.apache.spark:spark-hadoop-cloud_2.13:4.3.0 org.apache.hadoop:hadoop-aws:3.5.0 software.amazon.awssdk:bundle:2.35.4 \
  software.amazon.s3.analyticsaccelerator:analyticsaccelerator-s3:1.3.1; do
  IFS=: read -r _ name version <<< "$jar"
  [ -f "$home/jars/$name-$version.jar" ] || mvn -q -B dependency:copy -Dartifact="$jar" -DoutputDirectory="$home/jars"
done
echo "$home/bin" >&3
