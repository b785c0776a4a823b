"""Does each request cost what it touches? python -m tests.bench.growth

Runs every Redis command and DynamoDB operation on data of size n and 10 n, on nodes with their real log and storage
engine. It compares the growth of the CPU time and of the written bytes with the documented complexity, measures the
longest pause of the event loop, and compares the CPU time with that of Valkey or Redis. See docs/performance.md.
"""
