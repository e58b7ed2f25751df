"""Walks and removes a tree of folders in the working directory, and prints the files that count as missed."""

import json
import os
import shutil

from loadswarm_locust.uses import Uses

uses = Uses(os.getcwd())
uses.install()
for folder in ("scratch", "scratch/first", "scratch/first/second"):
    os.mkdir(folder)
list(os.fwalk("scratch"))
shutil.rmtree("scratch")
try:
    os.open("lacking", os.O_RDONLY)
except FileNotFoundError:
    print(json.dumps(uses.missed()))
