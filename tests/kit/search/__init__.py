"""A naive model of docs/search.md. It has no index and no parser: it tries the tree of a query on each document.

    texts       words, stems and tags
    schemas     fields and indexes, and their values in a document
    conditions  the nodes of a query: their texts in both dialects, what they match, and their scores
    searches    FT.SEARCH and FT.AGGREGATE, and the check of their replies
    databases   the keys and indexes of all databases, and the commands that change them
    documents   random fields, indexes and documents
    queries     random queries
    workload    random commands
    extended    a smaller model and workload for the features that need format 5
    distributions  vectors far from the origin, in clusters, or with unequal norms

Nothing here imports the server's search. What the model leaves open:

| what | how it is judged |
|---|---|
| Documents with the same score or sort key | They may be in any order. |
| KNN with a tie for the last place | Any of the tied documents may be returned. |
| The distance of words in nested queries and in JSON arrays | Not generated for the scorers that use it. |
| HNSW with a small EF_RUNTIME | K documents that match the filter, in order, with exact distances. |
| A distance that is within rounding of a radius | The reply is not judged. |
| An index that was created or altered over existing keys | It may be "still being filled" until it has once answered. |
| A field with a wrong value and a TTL | Left out: its hash is indexed when the field is removed, not at its deadline. |
| Errors | They may have any other text. |
"""
