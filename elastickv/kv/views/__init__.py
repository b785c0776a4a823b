"""The data as requests read and write them: one ordered map that consists of several layers.

view          reads and writes
fixed_view    a read-only copy of one moment, for long reads
layers        one layer: written keys and deleted ranges
batch         the layer that becomes one log entry
merging       scans through all layers
write_buffer  committed changes that wait for the database file
"""
