"""Runs locustfiles for loadswarm. The package needs nothing but Locust, and works from Python 3.8 on."""
