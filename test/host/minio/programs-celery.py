# /// script
# dependencies = ["celery==5.7.0", "boto3==1.45.15"]
# ///
"""Celery keeps the results of tasks in a bucket. The argument numbers the run, from 0. Each run uses the earlier results."""

import os
import sys

from celery import Celery

app = Celery(broker="memory://", backend="s3://")
app.conf.update(
    s3_endpoint_url=os.environ["AWS_ENDPOINT_URL"],
    s3_access_key_id=os.environ["AWS_ACCESS_KEY_ID"],
    s3_secret_access_key=os.environ["AWS_SECRET_ACCESS_KEY"],
    s3_bucket="celery",
    # The prefix in Celery's manual begins with a slash.
    s3_base_path="/celery_result_backend",
    task_always_eager=True,
    task_store_eager_result=True,
)


@app.task
def describe(number):
    return f"run {number}"


def expect(task_id, wanted):
    found = app.AsyncResult(task_id).result
    assert found == wanted, f"the result of {task_id} is {found!r}, not {wanted!r}"


run = int(sys.argv[1])
for earlier in range(run):
    expect(f"kept-{earlier}", f"run {earlier}")
if run > 0:
    temporary = f"temporary-{run - 1}"
    expect(temporary, f"run {run - 1}")
    app.AsyncResult(temporary).forget()
    expect(temporary, None)
for name in f"kept-{run}", f"temporary-{run}":
    describe.apply_async([run], task_id=name)
    expect(name, f"run {run}")
