"""The model of the features of search that need format 5. All its indexes have the same few fields.

    documents   the options of an index, and what the index sees of a key
    conditions  words with their synonyms and sounds, tags and shapes: their matches, scores and highlights
    reads       FT.SEARCH, FT.PROFILE, FT.HYBRID, FT.TAGVALS and FT.SPELLCHECK, and the check of their replies
    databases   adds synonyms, dictionaries and the default dialect to the model of the databases
    workload    random commands

The model uses no library for sounds, Chinese or geometry: it knows the sounds and the Chinese words of its small
vocabulary, and its shapes are points and rectangles on a plane. `tests.kit.sim.search.temporary` checks TEMPORARY.
"""
