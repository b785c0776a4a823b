"""Records about the whole cluster. They are part of the data, so every node knows them."""
