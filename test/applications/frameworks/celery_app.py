"""A Celery application. Usage: celery_app.py fill COUNT | work | count | clear"""

import json
import os
import sys

import redis
from celery import Celery

url = os.environ["REDIS_URL"]
app = Celery("celery_app", broker=url)
store = redis.Redis.from_url(url)


@app.task(name="mail", bind=True)
def mail(task, attachment=""):
    store.hset("done", task.request.id, len(attachment))


def fill(count):
    mail.apply_async(["x" * 7_000_000], task_id="0")
    # Celery has no bulk API, and sending each task would take minutes, so one real message is copied.
    mail.apply_async(task_id="TASK-ID")
    message = json.loads(store.lpop("celery"))
    message["properties"]["delivery_tag"] = "TASK-ID"
    template = json.dumps(message)
    for start in range(1, count, 20_000):
        ids = range(start, min(start + 20_000, count))
        store.lpush("celery", *(template.replace("TASK-ID", str(id)) for id in ids))


def count():
    with app.connection() as connection:
        return connection.default_channel.queue_declare("celery", passive=True).message_count


match sys.argv[1:]:
    case ["fill", jobs]:
        fill(int(jobs))
    case ["work"]:
        app.worker_main(["worker", "--pool=threads", "--concurrency=4", "--without-mingle"])
    case ["count"]:
        print(count())
    case ["clear"]:
        print(app.control.purge())
