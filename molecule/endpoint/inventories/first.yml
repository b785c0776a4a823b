---
elastickv:
  hosts:
    n1:
    n2:
    n3:
