"""Random lives of an application whose tracked tables three sites share.

life          features, and the steps that a seed gives
shrinking     shorter and plainer lives
transactions  a transaction on the tables, compared with the same on their twins
retention     steps that cut and drop history, and the check that no other event is lost
world         the sites of a life, and what each step does to them
"""
