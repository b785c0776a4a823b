"""FT.AGGREGATE: each match of a query becomes a row of named values, and the rows pass a chain of steps.

syntax       reads the arguments
pipeline     resolves the names, decides what must be loaded, and chains the steps
documents    makes the rows of the matches, and loads values into them
steps        APPLY, FILTER, GROUPBY, SORTBY and LIMIT, as generators
reducers     what GROUPBY computes for each group
cursors      keeps rows for FT.CURSOR
replies      turns rows into replies

None of these modules imports numpy.
"""
