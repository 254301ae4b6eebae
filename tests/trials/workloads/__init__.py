"""The clients of a trial: producers, consumers, groups and transactional applications."""
