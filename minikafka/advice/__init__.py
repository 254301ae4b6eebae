"""The advice that the summary, `minikafka check` and experiments share.

Each of these tools has its own evidence and judgement. It picks a cure from the catalogue, describes the program, and
asks for the text as its last step. Design note 0044 gives the reasons.

    reasons.py      the names of the events that more than one tool reports
    cure.py         what a cure is made of: steps, settings and timeouts
    cures.py        the catalogue
    profiles.py     one profile for each client library
    wording.py      fits a cure to a program, and writes it in English
"""
