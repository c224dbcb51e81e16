"""One caller of redis-py's cluster client with its default settings: what does an application notice when a node is lost?

    python client_libraries.py PORT KEY

Increments KEY 4 times per second, one call after the other, until its standard input is closed, but at least once. A call that is due
while another one lasts is sent right after it. Prints the results as one line of JSON, with times in seconds. `duplicates` is the number
of increments that the server executed without acknowledging them.
"""

import json
import sys
import threading
import time

import redis

PERIOD = 0.25

port, key = sys.argv[1:]
cluster = redis.RedisCluster(host="127.0.0.1", port=int(port))
test = threading.Thread(target=sys.stdin.read, daemon=True)
test.start()

acknowledged = 0
result = {"errors": 0, "longest_call_s": 0, "longest_delay_s": 0}
due = time.monotonic()
while True:
    time.sleep(max(0, due - time.monotonic()))
    sent = time.monotonic()
    try:
        cluster.incr(key)
        acknowledged += 1
    except redis.RedisError:
        result["errors"] += 1
    end = time.monotonic()
    result["longest_call_s"] = max(result["longest_call_s"], end - sent)
    result["longest_delay_s"] = max(result["longest_delay_s"], end - due)
    due += PERIOD
    if not test.is_alive():
        break
result["duplicates"] = int(cluster.get(key)) - acknowledged
print(json.dumps(result))
