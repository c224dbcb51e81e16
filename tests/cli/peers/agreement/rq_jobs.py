"""An RQ worker that waits for jobs, and a thread that sends them, some of which fail. The argument is the server's URL."""

import sys
import threading
import time

from redis import Redis
from rq import Queue, SimpleWorker

JOBS = 36


class Worker(SimpleWorker):
    def unsubscribe(self):
        # RQ would also wait for its listening thread, which sleeps for a minute if it sees this reply before it is told to stop.
        self.pubsub.unsubscribe()


def send():
    queue = Queue(connection=Redis.from_url(sys.argv[1]))
    for number in range(0, JOBS, 3):
        jobs = [queue.enqueue("operator.truediv", 1, one % 5, result_ttl=600) for one in range(number, number + 3)]
        while not (jobs[-1].is_finished or jobs[-1].is_failed):
            len(queue)
            time.sleep(0.01)
        jobs[0].return_value()
        jobs[0].delete()
        assert queue.fetch_job(jobs[0].id) is None


sender = threading.Thread(target=send, daemon=True)
sender.start()
Worker(["default"], connection=Redis.from_url(sys.argv[1])).work(max_jobs=JOBS, logging_level="CRITICAL")
sender.join()
