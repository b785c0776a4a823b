"""The store that keeps an archive in a bucket: S3, encryption and Object Lock."""
