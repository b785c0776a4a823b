"""Turns texts into terms and shapes. Documents and queries pass the same functions."""
