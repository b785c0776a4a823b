---
# n4 has taken the place of n1.
elastickv:
  hosts:
    n2:
    n3:
    n4:
