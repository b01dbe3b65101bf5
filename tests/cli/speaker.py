"""speaker.py SERVER: runs that Python file for each list of arguments that the pipe 'speech' gets. Each argument ends
with a zero byte. The file 'speaker' then has its PID. Loads paramiko only once, which takes longer than a login."""
import importlib
import os
import pathlib
import runpy
import sys

importlib.import_module("paramiko")
os.mkfifo("speech")
pathlib.Path("speaker").write_text("none\n")
while True:
    arguments = pathlib.Path("speech").read_text().split("\0")[:-1]
    if not (child := os.fork()):
        break
    pathlib.Path("speaker").write_text(f"{child}\n")
sys.argv[2:] = arguments
runpy.run_path(sys.argv.pop(1))
