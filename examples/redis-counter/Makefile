OPTIMISE = -O2
CFLAGS = -Wall -Wextra $(OPTIMISE)

build/counter: build/main.o build/redis.o
	$(CC) -o $@ $^

build/%.o: src/%.c src/redis.h Makefile
	@mkdir -p build
	$(CC) $(CFLAGS) -c $< -o $@
