"""The clients of the profile `admin`: short scenarios that use every API, in every version."""
