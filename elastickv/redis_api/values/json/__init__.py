"""JSON documents (docs/decisions/0107-strings-in-chunks.md#json-documents).

kind                      DUMP, RESTORE, MEMORY USAGE and the tools
pieces                    the commands with which `import` and `undo` write a large document
selection                 what a path such as `$.users[0].name` selects
path_syntax, patterns     parse paths, and their regular expressions
locations                 the places that a command edits, in a safe order
precision                 rounds arrays of floats
document                  reads and edits one document
splitting                 cuts a large text into parts
stored                    reads a value, whether it is in parts or not
arrays, objects, strings  the three kinds of values that can be in parts
parts                     the records of one document
text                      parses and encodes small values
"""
