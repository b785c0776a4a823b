"""The data of the gRPC services RawKV and TransactionalKV.

versions             keys and values, with their history
transactions         snapshot isolation on these
reserved_timestamps  timestamps for clients
"""
