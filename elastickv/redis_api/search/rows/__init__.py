"""The records of an index, and the row that each write adds to them; and the spelling dictionaries."""
