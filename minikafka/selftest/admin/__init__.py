"""The clients of the profile `admin`: short errands that use every API, in every version."""
