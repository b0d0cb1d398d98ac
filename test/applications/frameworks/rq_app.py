"""An RQ application. Usage: rq_app.py fill COUNT | work | count | clear"""

import os
import sys

import redis
from rq import Queue, SimpleWorker, get_current_job

store = redis.Redis.from_url(os.environ["REDIS_URL"])
queue = Queue(connection=store)


class DrainingWorker(SimpleWorker):
    """Stops only between jobs. By default, RQ loses a job that it has popped but not started when SIGTERM arrives."""

    def request_stop(self, signum, frame):
        self._stop_requested = True


def mail(attachment=""):
    store.hset("done", get_current_job().id, len(attachment))


def fill(count):
    queue.enqueue("rq_app.mail", "x" * 7_000_000, job_id="0")
    # Creating each job would take minutes, so one real job is copied.
    job = queue.enqueue("rq_app.mail", job_id="1")
    copy = """for id = 2, ARGV[1] - 1 do
        redis.call('COPY', KEYS[1], 'rq:job:' .. id)
        redis.call('RPUSH', KEYS[2], id)
    end"""
    store.eval(copy, 2, job.key, queue.key, count)


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["fill", jobs]:
            fill(int(jobs))
        case ["work"]:
            DrainingWorker([queue], connection=store).work(logging_level="WARNING")
        case ["count"]:
            print(len(queue.job_ids))
        case ["clear"]:
            print(queue.empty())
