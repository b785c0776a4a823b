"""A Celery application with settings from the environment. Each task appends its number and the time to a file."""

import ast
import os
import time

import celery

app = celery.Celery("application", broker=os.environ["APPLICATION_BROKER"])
app.conf.update(ast.literal_eval(os.environ["APPLICATION_SETTINGS"]))


@app.task(name="note")
def note(number):
    with open(os.environ["APPLICATION_NOTES"], "a", encoding="utf-8") as file:
        file.write(f"{number} {time.time()}\n")
