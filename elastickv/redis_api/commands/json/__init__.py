"""The JSON.* commands. With JSONPath they answer for each match, and with a legacy path for one."""
