# yaml-language-server: $schema=schema.json
#
# A crawler reads every page once. Which eviction policy keeps the pages that visitors read?
#
# Visitors request 20,000 pages with a Zipf distribution, and the cache has room for a tenth of them. Then a crawler reads all pages
# in order, as search engines do every day. The hit ratio of the visitors after it shows which policy was fooled.
#
# Simulated caches answer this in a second, also with policies that Redis does not have:
#
#   cachebench simulate policies.yaml
#   cachebench simulate policies.yaml --policy lru,s3-fifo,w-tinylfu,arc,belady --capacity 500,1000,2000,5000,10000
#   cachebench run policies.yaml --target spawn:redis-server
#
# For your own traffic, use a trace instead of this file: cachebench simulate TRACE --policy lru,s3-fifo,belady
name: policies
question: A crawler reads every page once. Which eviction policy keeps the pages that visitors read?
answer: after.hit_ratio
labels:
  phases: { before: before the crawl, crawler: during the crawl, after: after the crawl }
seed: 42
target: { embedded: { nominal_rate: 1000/s } }    # the shop's request rate, which decides how fast LFU counters decay

keys: { name: "page:{i}", count: 20k }
values: { fixed: 1000b }
capacity: { keys: 2000 }

settle: 1200ms                # longer than the resolution of Redis's LRU clock
phases:
  - read: { name: before, keys: { zipfian: { exponent: 0.9 } }, count: 60k, on_miss: set }
  - read: { name: crawler, order: sequential, count: 20k, on_miss: set }
  - read: { name: after, keys: { zipfian: { exponent: 0.9 } }, count: 10k, on_miss: set }

compare:
  maxmemory-policy: [allkeys-lru, allkeys-lfu, allkeys-random]

expect:
  - before.errors == 0
  - allkeys-lfu: after.hit_ratio > 40%      # the counters of popular pages outlast the crawler
