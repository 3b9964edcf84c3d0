"""Everything that can be wrong with a life."""

from enum import Enum


class Verdict(Enum):
    """The value is the label of a line in the summary."""

    SILENT_DIFFERENCE = "difference beside a green health"
    FALSE_ALARM = "false alarm"
    ERROR = "statement or command that failed unexpectedly"
    OTHER_RESULT = "transaction with another result than its twin"
    KEY_TWICE = "key that sequences gave out twice"
    LEAK = "history that shows what row security hides"
    LOST_EVENT = "lost event that a site was to keep"
    CUT_CHANGED_ROW = "row that a cut changed"
    STUCK = "wait that did not end"
    CRASH = "crash in a server's log"
    EXCEPTION = "exception in the storm's own code"
    REPORTED_DIFFERENCE = "difference that health reports"


class Finding(Exception):
    """Ends a life. While a life is shrunk, `verdict` and `cause` must stay the same."""

    def __init__(self, verdict: Enum, details: str, cause: str = "") -> None:
        super().__init__(details)
        self.verdict, self.details, self.cause = verdict, details, cause
