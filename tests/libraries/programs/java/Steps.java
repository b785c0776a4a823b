package libraries;

import java.util.List;
import java.util.Objects;
import java.util.Scanner;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;

/** What the programs have in common. */
class Steps {
    /** Takes each step that the test asks for, and returns their number. */
    static int take(IntConsumer take) {
        int count = 0;
        for (var input = new Scanner(System.in); input.hasNextInt(); count++) {
            int step = input.nextInt();
            take.accept(step);
            System.out.println(step);
        }
        return count;
    }

    static List<String> upTo(int last, String prefix) {
        return IntStream.rangeClosed(0, last).mapToObj(number -> prefix + number).toList();
    }

    static void equal(Object found, Object expected) {
        if (!Objects.equals(found, expected)) {
            throw new AssertionError("found " + found + ", expected " + expected);
        }
    }
}
