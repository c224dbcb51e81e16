#!/bin/sh
# Starts twemproxy before a Redis. Arguments: the port, that for its statistics, and the port of the Redis.
printf 'pool:\n  listen: 127.0.0.1:%s\n  redis: true\n  servers:\n    - 127.0.0.1:%s:1\n' "$1" "$3" >proxy.yml
exec nutcracker --conf-file proxy.yml --stats-addr 127.0.0.1 --stats-port "$2"
