RATE = 1


def apply(amount):
    return amount * RATE
