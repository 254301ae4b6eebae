"""Record batches as bytes: headers, CRC, records, compression."""
