"""Unchanged applications at two sites, each with its profile from profiles/.

The tests use an application only through its web server and its commands, and judge it by its own answers.
"""
