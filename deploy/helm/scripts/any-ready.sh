#!/bin/bash
# any-ready.sh HOST:PORT[,…]: succeeds if one of these SuperNodes serves.
for address in ${1//,/ }; do
  curl -skf --noproxy '*' --max-time 2 -o /dev/null "https://${address%:*}:7080/readyz" && exit 0
done
exit 1
